// Package matrix proves that real clients from 0.8 to 4.4 understand each other through the broker. Every producer writes
// one deterministic set of records with every codec it has. Every consumer reads from every producer, and every codec in
// every stored format. Keys, values, order and offsets must be the same for all of them; timestamps and headers too,
// where producer, stored format and consumer have them.
package matrix
