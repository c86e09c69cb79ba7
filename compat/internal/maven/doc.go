// Package maven fetches sets of jars into the cache folder, and compiles Java sources against them. Package jars builds
// the sets of Kafka's clients and tools on it.
//
// Several test processes may ask for a set at the same time: one fetches, and the others wait.
package maven
