// Package clitest runs commands in the process of a test, and embedtest gives them a broker. Only tests import them.
package clitest
