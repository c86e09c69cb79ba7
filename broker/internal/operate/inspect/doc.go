// Package inspect connects the views below it to a broker. Each view has one subject, such as topics or groups. It
// answers questions about that subject from this broker's memory, and combines the answers of all brokers for the
// console and the commands.
//
// The package has no locks. Its only goroutine is that of the history.
package inspect
