// Package aggregate recognizes the update expressions that compute a sum, a maximum or a minimum.
// For these expressions, an SQL sink can combine all values of one key first, and then update the
// stored row once. The package has no state.
package aggregate

// Function is the SQL name of an aggregate function.
type Function string

// The functions. None stands for any other expression.
const (
	None Function = ""
	Sum  Function = "sum"
	Max  Function = "max"
	Min  Function = "min"
)

// Of returns the function that an expression computes for a column with these spellings. The
// expression must have no white space, and its keywords must be in lower case.
func Of(update string, spellings ...string) Function {
	for _, name := range spellings {
		for _, pair := range [][2]string{{name, "excluded." + name}, {"excluded." + name, name}} {
			switch update {
			case pair[0] + "+" + pair[1]:
				return Sum
			case "greatest(" + pair[0] + "," + pair[1] + ")":
				return Max
			case "least(" + pair[0] + "," + pair[1] + ")":
				return Min
			}
		}
	}
	return None
}
