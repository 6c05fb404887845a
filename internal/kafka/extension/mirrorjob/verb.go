package mirrorjob

import "encoding/json"

// Verb returns the JSON name of the requested job, such as "promote", and its arguments by JSON name. The arguments
// hold no secret. The verb is "" unless the request names exactly one job.
func (q Request) Verb() (verb string, arguments map[string]json.RawMessage) {
	q.Job = ""
	q.Mirror = ""
	q.Login = nil
	var jobs map[string]map[string]json.RawMessage
	text, err := json.Marshal(q)
	if err != nil || json.Unmarshal(text, &jobs) != nil || len(jobs) != 1 {
		return "", nil
	}
	for verb, arguments = range jobs {
		break
	}
	return verb, arguments
}
