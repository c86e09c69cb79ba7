// Package schemaid reads and writes the id by which a record names its schema, in Confluent's wire format.
//
// The id is the byte 0 and a number in 4 bytes, or the byte 1 and a GUID. For Protobuf, the indexes of a message follow.
// All this stands either before the payload or in a header. Reading an id allocates nothing.
package schemaid
