// Package filefaults has the test that damages every kind of file in a data directory, on a single broker and on one
// node of three, after a stop and after a kill. The cluster must lose nothing and need nobody. The single broker must
// be whole, or say exactly what is missing. A kill also leaves a part of the commit log's writes in flight.
//
// The cases are generated from the files that a broker leaves, so a new kind of file fails until files_test.go has a
// row for it. That table also writes docs/design/files.md. rare_files_test.go adds the kinds that an ordinary run does
// not leave. To run one case with the brokers' logs:
//
//	go test ./broker/internal/testkit/filefaults -all -v -run 'Kind/cluster/kill/gregor-commitlog/change'
package filefaults

//go:generate go test -vet=off -run ^TestPage$ -update .
