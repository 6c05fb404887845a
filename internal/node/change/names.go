package change

import "slices"

// Names returns a detail whose text may name any topics and groups.
func Names(name, value string) Detail { return Detail{Name: name, text: value, hasNames: true} }

// FilterNames returns a copy of the event in which filter has replaced the texts of Names.
func (e *Event) FilterNames(filter func(text string) string) *Event {
	filtered := *e
	filtered.Details = slices.Clone(e.Details)
	for i, d := range filtered.Details {
		if d.hasNames {
			filtered.Details[i].text = filter(d.text)
		}
	}
	return &filtered
}
