// Package features times what people do besides producing and fetching: searches, schemas, queues and the commands.
// Each row compares a subject with a baseline on one broker, and checks the results of both. Package report has the
// goals, and README.md of the benchmark describes the rows.
package features
