// Package mirrorapi has the questions with which the commands manage mirror links, and the types of their parameters
// and answers. Any broker takes them, and passes them on to the controller. See docs/design/mirror.md.
//
// A [Source] holds secrets. It only travels to the broker: no answer contains one.
package mirrorapi
