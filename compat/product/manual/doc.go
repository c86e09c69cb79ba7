// Package manual tests the documentation: it runs the examples against the real binary and follows the links between
// pages. It needs only Go, make and a shell, and runs the examples with kcat or curl if that is installed.
//
// A code block marked "console" is a transcript. The blocks of a page run in their order, in one directory.
//
// A line that starts with "$ " is a command, which a backslash continues, and the lines after it are its
// output. Spaces are not compared exactly, and "..." matches any text within a line. "gregor serve" runs in the
// background, and a second one restarts the broker. Every command is given a free port in place of the default one.
package manual
