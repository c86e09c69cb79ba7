// Package mirror tests gregor mirror on the real binary, with Apache Kafka as the source.
//
// Only TestSources with the newest Kafka runs by default. The long tests add older sources, a cut-over under load, the
// clients at the reset marker, kills during a stop, and sources that change their history.
package mirror
