// Package clitest runs commands against an embedded broker. Only tests import it.
package clitest
