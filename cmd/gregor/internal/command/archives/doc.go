// Package archives implements `gregor data archive list`, `cat` and `restore`. They read the folders of
// gregor.archive.dir, take no lock and change nothing there. Only restore needs a broker.
package archives
