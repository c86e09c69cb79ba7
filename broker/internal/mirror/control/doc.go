// Package control manages mirror links on the active controller, and answers the questions of package mirrorapi on
// every broker. See docs/design/mirror.md.
//
// A worker for each link follows the source's topics, settings, group offsets and ACLs, and stores what the leaders
// report. It writes with the controller's epoch, and each step can be repeated, so the next controller finishes what
// was begun.
//
// Lock order:
//
//   - Manager.starting: held while workers are started and stopped
//   - worker.reading: held over a round with the source, so that an older reading is never applied after a newer one
//   - worker.changing: held over changes of the metadata, and never over a request to the source
//   - Manager.committing: held while offsets are given to the group coordinator, and while share progress is admitted
//   - worker.mu and Manager.mu, which are leaves
//
// Goroutines, ended by Manager.Stop: one that watches the list of links, and on the controller three for each link.
// One more runs while a question is with the controller.
package control
