// Package mirror is gregor mirror, which manages the links that copy topics from another cluster.
//
// The brokers do the copying, and most subcommands only put a question of package mirrorapi to them. verify and
// copy-back connect to both clusters themselves, with package records. They need the source's client file again, since
// a broker never hands out its secrets.
package mirror
