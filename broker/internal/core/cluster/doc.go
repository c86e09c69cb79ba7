// Package cluster holds this broker's knowledge of the cluster: the live brokers, their endpoints and the controller.
// It also sends requests to those brokers.
package cluster
