package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chronik/chronik/packaging/check"
)

const (
	unitFile = "/usr/lib/systemd/system/chronik.service"
	settings = "/etc/chronik/server.properties"
	produce  = "chronik topic create orders && seq 3 | chronik topic produce orders"
	consume  = "chronik topic consume orders -e -f '%v,'"
)

// isRemoved checks that the programs and the service are gone, and that the data is not.
func (m *machine) isRemoved() {
	m.t.Helper()
	if left := m.shell("find /usr /etc/systemd -name '*chronik*'; grep -sx chronik-server /proc/*/comm || true"); left != "" {
		m.t.Errorf("left behind:\n%s", left)
	}
	m.shell("test -e /var/lib/chronik/data/meta.properties")
}

func TestDebIsInstalledUpgradedAndRemoved(t *testing.T) {
	m := newMachines(t, 1)[0]
	previous, _ := filepath.Glob(filepath.Join(os.Getenv("CHECK_PREVIOUS"), check.ForHost+".deb"))
	check.Run(t, "cp", previous[0], m.root+"/root/old.deb")
	m.prints("systemctl enable --now", "dpkg -i old.deb")
	m.shell("echo log.retention.hours=7 >>" + settings + "; systemctl enable --now chronik")
	m.await("chronik is ready", "journalctl -u chronik")
	m.shell(produce)

	m.prints("systemctl restart", "dpkg -i new.deb; systemctl is-active chronik; grep hours=7 "+settings)
	m.prints("Serving clients", "systemctl restart chronik; systemctl status chronik")
	m.prints("1,2,3,", consume)
	m.prints("Seccomp:\t2", "cat /proc/$(systemctl show -P MainPID chronik)/status")

	t.Log(m.shell("systemd-analyze security --threshold=20 chronik | tail -1"))
	if complaints := m.shell("systemd-analyze verify " + unitFile + ` 2>&1 | sed /cachestat/d
		for page in /usr/share/man/man1/chronik*; do man --warnings -l $page >/dev/null; done`); complaints != "" {
		t.Error(complaints)
	}
	m.prints("ChronikNodeDown", "cat /usr/share/chronik/monitoring/alerts.yml")
	m.prints("Nodes serving", "cat /usr/share/chronik/monitoring/dashboard.json")
	m.shell("dpkg --purge chronik; test ! -e /etc/chronik")
	m.isRemoved()
}

// rpm does not know what dpkg has installed, hence --nodeps.
func TestRPMIsInstalledAndRemoved(t *testing.T) {
	m := newMachines(t, 1)[0]
	m.shell("rpm -i --nodeps new.rpm; systemctl enable --now chronik; " + produce)
	m.shell("rpm --reinstall --nodeps new.rpm; systemctl is-enabled chronik; systemctl is-active chronik; rpm --verify --nodeps chronik")
	m.prints("1,2,3,", consume)
	m.prints("ChronikNodeDown", "cat /usr/share/chronik/monitoring/alerts.yml")
	m.shell("rpm -e chronik")
	m.isRemoved()
}
