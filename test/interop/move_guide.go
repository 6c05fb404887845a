package interop

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// guideGroup is the group that the page moves first.
const guideGroup = "billing"

// runMoveGuide runs the commands of docs/start/move-from-kafka.md unchanged, and checks what each section promises.
func runMoveGuide(s *suiteRun) {
	m := &twoSites{suiteRun: s}
	section := func(title string, then func(*check)) siteStep {
		return siteStep{title, func(c *check) { m.runSection(c, title); then(c) }}
	}
	m.follow([]siteStep{
		{"Kafka has a topic, a group and a login", func(c *check) {
			m.start(c, newestSource(), 1)
			m.kafka.addMirrorUser(c, m.programs.Dir)
			m.kafka.createTopic(c, ordersTopic, 1)
			writeNumbers(c, m.kafka.client, write{ordersTopic, 0, 1, 20}, time.Time{})
			m.kafka.commit(c, 5)
		}},
		section("Check", func(*check) {}),
		section("Copy", func(c *check) {
			m.awaitCopies(c, ordersTopic)
			m.kafka.commit(c, 10)
		}),
		section("Move the consumers", func(c *check) {
			m.chronik.hasCommitted(c, 10)
			m.chronik.commit(c, 20)
			writeNumbers(c, m.kafka.client, write{ordersTopic, 0, 21, 30}, time.Time{})
		}),
		section("Move the producers", func(c *check) {
			m.awaitCopies(c, ordersTopic)
			m.chronik.hasCommitted(c, 20)
			writeNumbers(c, m.chronik.client, write{ordersTopic, 0, 31, 40}, time.Time{})
			m.chronik.commit(c, 35)
		}),
		section("Go back", func(c *check) {
			m.awaitCopiedBack(c, ordersTopic)
			m.kafka.hasCommitted(c, 35)
			c.await(func() error { return m.tryWrite(c, m.kafka.site, ordersTopic) })
			_, err := m.chronik.admin.DeleteTopic(c.Ctx, ordersTopic)
			c.NoError(err)
		}),
		section("Finish", func(c *check) {
			c.await(func() error {
				return errorUnless(!strings.Contains(m.mirror(c, "list"), m.kafka.Nodes[0].SecureAddr), "the mirror is still listed")
			})
		}),
	})
}

// runSection has a shell run the commands under one of the page's headings.
func (m *twoSites) runSection(c *check, title string) {
	_, section, _ := strings.Cut(c.readFile(filepath.Join(c.tools.checkout(), "docs", "start", "move-from-kafka.md")), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```\n(.*?)```").FindAllStringSubmatch(section, -1)
	c.NoError(errorUnless(len(blocks) > 0, "the section has no commands"))
	path := "PATH=" + filepath.Dir(serverPath(c)) + string(filepath.ListSeparator) + os.Getenv("PATH")
	for _, block := range blocks {
		c.Exec(line{Name: block[1], Args: []string{"sh", "-ec", block[1]}, Dir: m.programs.Dir, Limit: 2 * settleMax,
			Env: append(m.environment(), path, "KAFKA="+m.kafka.Nodes[0].SecureAddr)})
	}
}

// commit sets the offset of guideGroup.
func (s *site) commit(c *check, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(ordersTopic, 0, offset, -1)
	c.await(func() error { return s.admin.CommitAllOffsets(c.Ctx, guideGroup, offsets) })
}

// hasCommitted checks the offset of guideGroup in the first answer that is no error.
func (s *site) hasCommitted(c *check, want int64) {
	var offsets kadm.OffsetResponses
	c.await(func() (err error) {
		offsets, err = s.admin.FetchOffsets(c.Ctx, guideGroup)
		return errors.Join(err, offsets.Error())
	})
	c.Equal("offset of "+guideGroup, offsets[ordersTopic][0].At, want)
}
