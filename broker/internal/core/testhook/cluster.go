package testhook

// Cluster lets a test run a broker in a cluster without ZooKeeper.
type Cluster struct {
	// Controlled makes a standalone broker accept the requests of a controller, which the test plays.
	Controlled bool
	// Paused keeps a member of a cluster from handling changes of the metadata, so that the test can step through them.
	Paused bool
}
