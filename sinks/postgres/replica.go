package postgres

import (
	"context"

	"forebay/sinks/internal/replica"
	"forebay/sinks/sqlsink"
)

var _ replica.Dialect = (*dialect)(nil)

// IsUniqueConflict implements [replica.Dialect].
func (*dialect) IsUniqueConflict(refusal error) bool {
	const stateExcluded = "23P01"
	return stateOf(refusal) == stateDuplicate || stateOf(refusal) == stateExcluded
}

// triggersSQL lists the triggers and rules that writing rows can fire. kind is f for a part of a
// foreign key, t for a trigger, r for a rule, and otherwise the type of a deferrable constraint.
const triggersSQL = `(SELECT g.tgrelid AS id, coalesce(k.contype, 't') AS kind, coalesce(k.conname, g.tgname) AS name, g.tgenabled AS enabled,
		k.conrelid = g.tgrelid AND (k.confdeltype IN ('c', 'n', 'd') OR k.confupdtype IN ('c', 'n', 'd')) AS cascades
	FROM pg_trigger g LEFT JOIN pg_constraint k ON k.oid = g.tgconstraint WHERE g.tgenabled <> 'D' AND g.tgtype & 28 <> 0
	UNION ALL SELECT ev_class, 'r', rulename, ev_enabled, false FROM pg_rewrite WHERE ev_enabled <> 'D' AND ev_type <> '1')`

// replicaSQL follows describeSQL if replica is set. It reports whether the replica role changes what
// fires, whether anything but a deferrable constraint fires in that role, and whether anything may fire.
const replicaSQL = `;
SELECT bool_or(kind IN ('f', 't', 'r') AND enabled <> 'A'), bool_or(kind IN ('f', 't', 'r') AND enabled <> 'O'),
	bool_or(kind NOT IN ('f', 't', 'r') OR enabled <> 'O') FROM ` + triggersSQL + ` g WHERE id = ANY ($tree)`

// describeAsReplica changes a definition to what it means in the replica role, so that a table whose
// triggers are all off is written in bulk. facts is the result of replicaSQL.
func describeAsReplica(stored *sqlsink.Stored, isView bool, facts []string) {
	d := stored.Detail.(*detail)
	d.needsReplicaRole, stored.Triggers = facts[0] == "t", facts[2] == "t"
	if keepsTriggers := facts[1] == "t"; !keepsTriggers {
		d.triggers, d.cyclic, stored.OnlyRefers = false, false, true
	}
	if isView {
		stored.Unfit = "the name refers to a view, and replica = true would turn off the triggers and rules that store its rows: " +
			"name the underlying table, or remove replica"
	}
}

// replicaRoleSQL needs no privilege if the user's sessions have the role by default.
const replicaRoleSQL = `SELECT set_config('session_replication_role', 'replica', true) WHERE current_setting('session_replication_role') <> 'replica'`

// Prepare only applies the setting replica, because the statements depend on the rows.
func (c *conn) Prepare(ctx context.Context, t *sqlsink.Table) error {
	return c.DisableConstraints(ctx, t.Stored)
}

// DisableConstraints gives the rest of the transaction the replica role, if a table needs it. The
// caller must not have set a savepoint, because a rollback to it would restore the role.
func (c *conn) DisableConstraints(ctx context.Context, stored *sqlsink.Stored) error {
	if d, ok := stored.Detail.(*detail); !ok || !d.needsReplicaRole || c.hasReplicaRole {
		return nil
	}
	err := c.Exec(ctx, replicaRoleSQL)
	if stateOf(err) == stateNoPrivilege {
		return replica.ErrNoPrivilege
	}
	c.hasReplicaRole = err == nil
	return err
}
