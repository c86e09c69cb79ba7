// Package queues plans and sets up a job queue: its three topics, their retention, and the settings of its share group.
// It serves gregor queue create and declared state. Errors name the fields of a [Queue] by their flags.
package queues
