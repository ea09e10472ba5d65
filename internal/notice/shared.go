package notice

import "fmt"

// This file has the notices that several packages raise, so that their wording agrees.

// Unstored reports a field for which a table has no column.
func Unstored(table, field, next string) Notice {
	return Notice{
		Code: UnstoredField, Subject: Subject{Table: table, Field: field}, Next: next,
		Message: fmt.Sprintf("table %q has no column for %s, so those values are not stored", table, Names),
	}
}

// Reset reports a column that an upsert has reset because its record lacked the field.
func Reset(table, column string) Notice {
	return Notice{
		Code: ColumnsReset, Subject: Subject{Table: table, Column: column},
		Message: fmt.Sprintf("table %q has columns that are reset by upserts whose records do not contain their fields: %s", table, Names),
		Next:    `Set absent = "keep" to keep the stored values, or absent = "reset" if this is intended`,
	}
}

// OtherKey reports a table that accepts change events although they have another key.
func OtherKey(table string) Notice {
	return Notice{
		Code: KeyMismatch, Subject: Subject{Table: table},
		Message: fmt.Sprintf("table %q has a different key than its events, so rows may be merged or left behind", table),
		Next:    "Give the table the same primary key as the source, or set ignoreEventKey = true if the table's key is correct",
	}
}

// SentWithoutSchema reports a field that the HTTP sink has sent without decoding it.
func SentWithoutSchema(field string) Notice {
	return Notice{
		Code: EventsWithoutSchema, Subject: Subject{Field: field},
		Message: "change events arrive without schemas, so dates and times are sent as plain numbers, and decimals as base64. This may affect fields such as " + Names,
		Next: "Set value.converter.schemas.enable=true in the connector, or specify each field's type in mapping.columns. " +
			"If the values are correct as they are, set acceptUndecoded = true",
	}
}
