// Package image builds the Dockerfile with buildah, and uses the image as people use Kafka's: with a published port,
// under health checks, and as each Kafka module of Testcontainers starts it.
//
// The test needs root, and runs in namespaces of its own. No Docker engine runs. A container is a chroot with its own
// network namespace on a bridge, and a published port is a relay. Debian's BusyBox stands in for Alpine, and the host's
// Go with its caches for the golang image.
package image
