package setting

import "strings"

// IsMirrorHistory reports whether a topic's key says where its records came from. Such a key is true only of this topic
// in this cluster, so users cannot change it, and it is described only by name, lest a tool copy it.
func IsMirrorHistory(key string) bool { return strings.HasPrefix(key, "gregor.mirror.") }

// MirrorForks has the text of a mirrorlog.Forks.
var MirrorForks = Topic[string]{
	Name: "gregor.mirror.forks", Hidden: true,
	Doc: "Where the records from another cluster end in each partition. Only gregor mirror and gregor restore set it.",
}
