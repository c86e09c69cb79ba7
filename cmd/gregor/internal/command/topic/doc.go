// Package topic implements "gregor topic": list, create, describe, alter, delete and trim.
package topic
