// Package headertext reads and writes a record header as one line of text, for every command and form.
//
//	trace=t-1                  the value is exactly what follows
//	trace: t-1                 also trace:t-1 and trace = t-1
//	attempt (hex): 00 00 00 03 any bytes
//	error (quoted): "a\nb"     text with the escapes of Go and JSON
//	parent (null):             no value
//	"a=b": c                   a name that would be misread without its quotes
package headertext
