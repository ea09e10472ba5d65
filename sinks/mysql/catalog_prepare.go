package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/replica"
)

// scriptModeSQL lets a script alter a table that has a zero date as a default.
const scriptModeSQL = "SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO'"

// Prepare implements [replica.Catalog]. There is no counter to advance, because InnoDB keeps
// AUTO_INCREMENT above every ID that is written.
func (k catalog) Prepare(ctx context.Context, tables []replica.Obstacles) (p replica.Preparation, _ error) {
	rows, err := k.c.Query(ctx, "SELECT CURRENT_USER()")
	if err != nil {
		return p, err
	}
	p = replica.Preparation{User: rows[0][0], Begin: []string{"USE " + quote(k.c.database), "SET NAMES utf8mb4", scriptModeSQL}}
	grantee, _, err := k.c.Admit(p.User)
	if err != nil {
		return p, err
	}
	var keys, indexes, triggers []replica.Change
	for _, o := range tables {
		dependent, err := k.dropDependentKeys(ctx, o)
		if err != nil {
			return p, err
		}
		demoted, err := k.demoteIndexes(ctx, o)
		if err != nil {
			return p, err
		}
		dropped, err := k.dropTriggers(ctx, o, grantee)
		if err != nil {
			return p, err
		}
		keys, indexes, triggers = append(keys, dependent...), append(indexes, demoted...), append(triggers, dropped...)
	}
	p.Changes = slices.Concat(triggers, keys, indexes) // restoring a trigger changes sql_mode, so that comes last
	return p, nil
}

// dropDependentKeys drops the foreign keys that refer to a demoted index, because MySQL 8.4 and later
// require that index to be unique.
func (k catalog) dropDependentKeys(ctx context.Context, o replica.Obstacles) (changes []replica.Change, _ error) {
	for _, x := range o.Indexes {
		keys, err := k.c.Query(ctx, `SELECT constraint_schema, table_name, constraint_name FROM information_schema.REFERENTIAL_CONSTRAINTS
			WHERE unique_constraint_schema = DATABASE() AND referenced_table_name = ? AND unique_constraint_name = ? ORDER BY 1, 2, 3`, o.Table.Name, x.Name)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			table, name := quote(key[0])+"."+quote(key[1]), quote(key[2])
			definition, err := k.definitionIn(ctx, table, "CONSTRAINT "+name+" FOREIGN KEY")
			if err != nil {
				return nil, err
			}
			changes = append(changes, replica.Change{
				Comment: "This foreign key refers to a unique index that is replaced below.",
				SQL:     []string{"ALTER TABLE " + table + " DROP FOREIGN KEY " + name},
				Undo:    "ALTER TABLE " + table + " ADD CONSTRAINT " + name + " FOREIGN KEY " + definition + ";",
			})
		}
	}
	return changes, nil
}

// demoteIndexes replaces a table's indexes in one statement, because one of the table's own foreign
// keys may need an index at all times.
func (k catalog) demoteIndexes(ctx context.Context, o replica.Obstacles) ([]replica.Change, error) {
	if len(o.Indexes) == 0 {
		return nil, nil
	}
	table := quote(o.Table.Name)
	var demote, restore []string
	for _, x := range o.Indexes {
		name := quote(x.Name)
		definition, err := k.definitionIn(ctx, table, "UNIQUE KEY "+name)
		if err != nil {
			return nil, err
		}
		demote = append(demote, "DROP KEY "+name+", ADD KEY "+name+" "+definition)
		restore = append(restore, "DROP KEY "+name+", ADD UNIQUE KEY "+name+" "+definition)
	}
	return []replica.Change{{
		Comment: fmt.Sprintf("Make the secondary unique indexes of table %q ordinary ones.", o.Table.Name),
		SQL:     []string{"ALTER TABLE " + table + " " + strings.Join(demote, ", ")},
		Undo:    "ALTER TABLE " + table + " " + strings.Join(restore, ", ") + ";",
	}}, nil
}

// definitionIn returns the rest of the line of SHOW CREATE TABLE that begins with head.
func (k catalog) definitionIn(ctx context.Context, table, head string) (string, error) {
	created, err := k.c.Query(ctx, "SHOW CREATE TABLE "+table)
	if err != nil {
		return "", err
	}
	_, rest, found := strings.Cut(created[0][1], "\n  "+head+" ")
	line := tokens(rest) // a quoted name may contain a line break
	end := slices.Index(line, "\n")
	if !found || end < 0 {
		return "", fmt.Errorf("the definition of table %s has no %s: run the command again", table, head)
	}
	return strings.TrimSuffix(strings.Join(line[:end], ""), ","), nil
}

// dropTriggers drops the last trigger first, so that the cutover restores the order in which they fire.
// It never drops a trigger that it could not restore.
func (k catalog) dropTriggers(ctx context.Context, o replica.Obstacles, grantee string) (changes []replica.Change, _ error) {
	for _, trigger := range slices.Backward(o.Triggers) {
		rows, err := k.c.Query(ctx, "SHOW CREATE TRIGGER "+quote(trigger.Name))
		if err != nil && o.FindsTriggers && unlessRefused(err) == nil { // MariaDB lists triggers without showing them
			continue
		}
		if err != nil {
			return nil, err
		}
		mode, definition, delimiter := rows[0][1], rows[0][2], "$$"
		for strings.Contains(definition, delimiter) {
			delimiter += "$"
		}
		changes = append(changes, replica.Change{
			Comment: fmt.Sprintf("A trigger cannot be turned off, so drop this one from table %q.", o.Table.Name),
			SQL:     []string{"DROP TRIGGER IF EXISTS " + quote(trigger.Name)},
			Undo:    fmt.Sprintf("SET SESSION sql_mode = '%s';\nDELIMITER %s\n%s\n%[2]s\nDELIMITER ;", mode, delimiter, definition),
		})
	}
	if o.FindsTriggers {
		changes = append(changes, replica.Change{
			Comment: fmt.Sprintf("The user needs this privilege to see the triggers of table %q, so run this command again afterwards.", o.Table.Name),
			SQL:     []string{"GRANT TRIGGER ON " + quote(o.Table.Name) + " TO " + grantee},
		})
	}
	return changes, nil
}
