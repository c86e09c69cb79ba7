package config

func archiveKeys() []key { return nil }

func topicArchiveKeys() []key {
	return []key{{name: "gregor.archive", typ: Boolean, def: "false", hidden: true,
		doc: "Copy expired segments to gregor.archive.dir before retention deletes them."}}
}

// Archive says where and how expired segments are archived.
type Archive struct{}

func (b *builder) archive() {}

func (s *Server) checkArchive(*Topic) error { return nil }
