// Package duetime says when a record of a topic with gregor.deliver.to is due.
//
// A delay counts from the record's timestamp. In a topic that delivers, that is the broker's clock at the append,
// whatever the producer sent. Times are whole milliseconds, and fractions are rounded up. The functions are pure, and
// allocate only to describe an error.
package duetime
