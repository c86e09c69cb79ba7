// Package install tests the ways to install gregor: from a git URL, from the .deb, and through the entry point of the
// container image. Each installation produces and consumes outside the checkout.
//
// The tests leave the machine as it was: dpkg runs on a throwaway overlay of the root file system. They use no
// container engine and no running systemd, so the image is not built and the unit is only checked, not started.
package install
