// Package timetable decides which records of one partition are delivered next. It has no I/O, clock or goroutine.
//
// A [Cursor] says which records have been delivered. It is small enough to be stored for every [Round]. A [Table] is
// built from a cursor and the log, and holds the records that wait.
//
// # Guarantees
//
//   - A round has only records that are due, in the order of due time and then of offset. No record that the table
//     has read and that comes earlier in this order is left waiting.
//   - A table that is built from a round's cursor and step finds the records of that round again, and never puts them
//     into another.
//   - A waiting record costs a quarter of a byte if its neighbours wait too, and 64 bytes at most. Only the records
//     that are due next are held in memory, within a budget.
//
// Times are milliseconds since 1970. A Table is for one goroutine at a time, and is of no use after an error.
package timetable
