package link

import (
	"fmt"
	"strings"

	"gregor/log"
)

// Producers is a list in its stored form, such as "7:2,9:0", which keeps a Topic comparable.
type Producers string

// FormatProducers returns the stored form of a list.
func FormatProducers(list []log.Producer) Producers {
	parts := make([]string, len(list))
	for i, p := range list {
		parts[i] = fmt.Sprintf("%d:%d", p.ID, p.Epoch)
	}
	return Producers(strings.Join(parts, ","))
}

// List leaves out the entries that it cannot read.
func (text Producers) List() (list []log.Producer) {
	for part := range strings.SplitSeq(string(text), ",") {
		var p log.Producer
		if _, err := fmt.Sscanf(part, "%d:%d", &p.ID, &p.Epoch); err == nil {
			list = append(list, p)
		}
	}
	return list
}
