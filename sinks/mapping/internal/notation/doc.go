// Package notation implements the text notations that the functions of a mapping read: time
// layouts, decimal numbers, delimited lines and regular expressions. The guard checks literal
// arguments with the same code that the interpreter and the shortcuts run for each record, so all
// three agree. Results never depend on the machine.
package notation
