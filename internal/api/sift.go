package api

// sift answers for the parts of a request, in their order. Those that check refuses are answered by
// refused. The others go to carry, all at once, which answers for each or fails for all.
func sift[Part, Answer any](parts []Part, check func(Part) error, refused func(Part, error) Answer, carry func([]Part) ([]Answer, error)) []Answer {
	answers := make([]Answer, len(parts))
	var passed []Part
	var places []int
	for i, part := range parts {
		if err := check(part); err != nil {
			answers[i] = refused(part, err)
		} else {
			passed, places = append(passed, part), append(places, i)
		}
	}
	if len(passed) == 0 {
		return answers
	}
	carried, err := carry(passed)
	for i, place := range places {
		if err != nil {
			answers[place] = refused(passed[i], err)
		} else {
			answers[place] = carried[i]
		}
	}
	return answers
}

// justError is the refused of sift where answers are errors.
func justError[Part any](_ Part, why error) error { return why }
