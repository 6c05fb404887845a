package metrics

import (
	"maps"
	"slices"
	"strconv"
)

// httpFamilies are the metrics of the listener at http.addr, and of the memory that it shares with the console.
func httpFamilies() []family {
	return []family{
		{
			name: "chronik_http_requests_total", kind: counter, labels: []string{"service", "status"},
			help: "Requests that http.addr has answered, for the registry or for records.",
			collect: func(s *scrape, out *output) {
				for _, service := range s.http.Services {
					for _, status := range slices.Sorted(maps.Keys(service.ByStatus)) {
						out.add(float64(service.ByStatus[status]), service.Name, strconv.Itoa(status))
					}
				}
			},
		},
		{
			name: "chronik_http_request_seconds_total", kind: counter, labels: []string{"service"},
			help: "Total time of those requests, including long polls and streams.",
			collect: func(s *scrape, out *output) {
				for _, service := range s.http.Services {
					out.add(service.Took.Seconds(), service.Name)
				}
			},
		},
		scalar("chronik_http_connections", gauge, "Open connections to http.addr.",
			func(s *scrape) float64 { return float64(s.http.Connections) }),
		scalar("chronik_http_memory_bytes", gauge, "Memory that requests to http.addr and to the console hold now.",
			func(s *scrape) float64 { return float64(s.httpMemory.Bytes) }),
		scalar("chronik_http_memory_user_limit_bytes", gauge, "What one user may hold of it (http.max.bytes.per.user); all get twice as much.",
			func(s *scrape) float64 { return float64(s.httpMemory.UserBytesMax) }),
		scalar("chronik_http_memory_waiting_requests", gauge, "Requests that wait for that memory.",
			func(s *scrape) float64 { return float64(s.httpMemory.Waiting) }),
		scalar("chronik_http_memory_refusals_total", counter, "Requests that have not got that memory.",
			func(s *scrape) float64 { return float64(s.httpMemory.Refused) }),
		{
			name: "chronik_http_logins_total", kind: counter, labels: []string{"result"},
			help: "Checks of a password, token or certificate at http.addr. Requests that repeat one do not count.",
			collect: func(s *scrape, out *output) {
				out.add(float64(s.http.Logins), "success")
				out.add(float64(s.http.FailedLogins), "failure")
			},
		},
	}
}
