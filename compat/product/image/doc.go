// Package image builds the Dockerfile, and uses the image as people use Kafka's.
//
// TestDocker is a long test. It runs the image, both Compose files and Testcontainers for Go under the machine's Docker
// engine, or else under one in namespaces.
//
// TestImage is the quick check, and also repeats what the other Kafka modules of Testcontainers do. It needs root, and
// builds with buildah in namespaces of its own. A container is a chroot with its own network namespace on a bridge, and
// a published port is a relay. The host's Go with its caches stands in for the golang image.
//
// Only the machine's Docker pulls the base images. Elsewhere, Debian's BusyBox stands in for Alpine.
package image
