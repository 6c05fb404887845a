package admin

import (
	"net/http"

	"github.com/chronik/chronik/internal/doctor/host"
)

// host is /debug/host, which "chronik doctor" judges.
func (s *Server) host(w http.ResponseWriter, _ *http.Request) {
	page := s.options.Host()
	page.Certificates = append(page.Certificates, host.Served("the admin listener", s.options.TLS)...)
	writeJSON(w, http.StatusOK, page)
}
