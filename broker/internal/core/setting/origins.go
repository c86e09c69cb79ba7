package setting

// MirrorOrigins has the text of a protocol.Origins.
var MirrorOrigins = Topic[string]{
	Name: "gregor.mirror.origins", Hidden: true,
	Doc: "The ids that the topics of a queue had in the clusters from which they were copied. Only gregor mirror sets it.",
}
