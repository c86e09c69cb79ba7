package broker

import "gregor/broker/internal/offline"

// ProcessOf returns the id of the process whose broker uses a data directory. It returns an error if no broker does,
// or if the directory does not name the process.
func ProcessOf(dir string) (int, error) { return offline.ProcessOf(dir) }
