// Package outlook says where each disk of a broker will level off, or when it will be full and which topics fill it.
//
// A [Forecaster] measures how fast each replica grows (history.go, rates.go). From that rate, the replica's segments
// and its retention, it projects the replica's size (projection.go), and adds these up for each file system (disk.go).
// Every broker does so for the replicas that it holds, so no broker depends on another, and nothing is stored.
//
// The description of a disk follows the rates of the last minute. An alarm needs rates that have lasted, and the longer
// the further it looks ahead. docs/reference/storage.md has the rules.
//
// The package also reports the timestamps that keep retention from working (future.go).
//
// A replica that is being written takes about 1.5 KB, and an idle one 150 bytes.
//
// Locks: Forecaster.mu, a leaf, guards the histories. It is not held while a disk or a log is read.
//
// Goroutines: two between [Forecaster.Start] and its stop. One measures the logs, and never waits for a disk.
package outlook
