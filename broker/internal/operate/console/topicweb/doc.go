// Package topicweb serves the JSON routes and the pages for topics and their partitions, and the explanation of what
// they keep. Both kinds call package topicview.
//
// Locks: handlers.switching is held while one partition is opened or closed. No goroutine outlives a request.
package topicweb
