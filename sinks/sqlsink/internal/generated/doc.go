// Package generated distinguishes the columns that a database fills by itself, with a varying
// default or a trigger, from the columns that an application fills. A repair needs this distinction
// to determine whether it would overwrite an application's data.
package generated
