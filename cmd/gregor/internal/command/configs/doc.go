// Package configs implements "gregor config", and reads and changes the settings of brokers and topics.
package configs
