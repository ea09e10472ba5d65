// Package generated distinguishes the columns that a database fills by itself, with a varying default or
// a trigger, from those that an application fills. A repair needs that to judge what it would overwrite.
package generated
