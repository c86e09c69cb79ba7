// Package txnabort has the tagged fields that restrict an abort to the transaction that an operator has seen.
//
// Kafka's tools abort with InitProducerId or WriteTxnMarkers, which hit whatever transaction is open when they arrive.
// With these fields, gregor responds with INVALID_TXN_STATE if that is another one. An InitProducerId that has the
// field gives out no new producer. Apache Kafka ignores the fields.
package txnabort
