// Package security implements "gregor security", which sets up a secured broker, renews its certificates and checks a
// configuration.
//
// Each step of init leaves a whole file or none, and uses the file if it is there. That is why it overwrites nothing,
// can be repeated after an interruption, and adds brokers later.
package security
