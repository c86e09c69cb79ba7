// Package debian unpacks Debian's packages into the tests' cache. Installing them would start their servers.
package debian
