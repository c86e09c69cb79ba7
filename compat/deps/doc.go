// Package deps installs the programs that are not Go or Java: kcat, Burrow and Chromium from the system's packages,
// kafka-python and confluent-kafka into virtual environments, and kafkajs and axe-core into folders in the cache. Each
// function does nothing when its program is there, and may be called from several test processes at the same time.
package deps
