// Package spelling suggests the intended name for a misspelled one.
package spelling

import "strings"

// Closest returns the known name that is closest to a typed one, whatever its case. It returns ""
// if each differs in more than half of the letters.
func Closest(typed string, known []string) string { return closest(typed, known, len(typed)/2) }

// Mistyped is [Closest] for a name that need not be a mistake, so it allows only two wrong letters, and fewer in a short name.
func Mistyped(typed string, known []string) string {
	return closest(typed, known, min(len(typed)/4, 2))
}

func closest(typed string, known []string, mostEdits int) string {
	best, distance := "", mostEdits+1
	for _, candidate := range known {
		if d := editDistance(strings.ToLower(typed), strings.ToLower(candidate)); d < distance {
			best, distance = candidate, d
		}
	}
	return best
}

// editDistance counts insertions, deletions, substitutions and swaps of
// neighbours (optimal string alignment).
func editDistance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			rows[i][j] = min(rows[i-1][j]+1, rows[i][j-1]+1, rows[i-1][j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}
