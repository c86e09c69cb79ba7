package monitoring

func writeRegistry(p *page, src *Sources) {
	stats := src.Registry.Stats()
	if stats == nil {
		return
	}
	var classes []labeled[int64]
	for _, class := range []string{"2xx", "4xx", "5xx"} {
		classes = append(classes, labeled[int64]{labels("status", class), stats.Responses[class]})
	}
	addEach(p.counter("gregor_registry_requests_total", "Requests that clients of the schema registry sent here."),
		classes, func(n int64) int64 { return n })
	p.counter("gregor_registry_rejected_batches_total", "Produced batches that failed schema validation.").
		set(src.Registry.Validator().Rejected())
	if !stats.Leader {
		return
	}
	p.gauge("gregor_registry_subjects", "Subjects, including soft-deleted ones.").set(int64(stats.Subjects))
	p.gauge("gregor_registry_schemas", "Schema ids that resolve.").set(int64(stats.Schemas))
	p.gauge("gregor_registry_memory_bytes", "Estimated memory of the registry's state.").set(stats.Bytes)
	p.gauge("gregor_registry_memory_limit_bytes", "The setting gregor.registry.memory.bytes.").set(stats.MemoryLimit)
	p.gauge("gregor_registry_skipped_records", "Records of _schemas that could not be used.").set(stats.Skipped)
}
