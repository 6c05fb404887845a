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
	m := &twoSites{sitePair{suiteRun: s}}
	section := func(title string, then func(*check)) siteStep {
		return siteStep{name: title, take: func(c *check) { m.runSection(c, title); then(c) }}
	}
	m.follow([]siteStep{
		{name: "Kafka has a topic, a group and a login", take: func(c *check) {
			m.start(c, newestSource(), 1)
			addMirrorUser(m.kafka, c, m.programs.Dir)
			m.kafka.createTopic(c, ordersTopic, 1)
			writeNumbers(c, m.kafka.client, write{topic: ordersTopic, partition: 0, first: 1, last: 20}, time.Time{})
			commit(m.kafka.site, c, 5)
		}},
		section("Check", func(*check) {}),
		section("Copy", func(c *check) {
			m.awaitCopies(c, ordersTopic)
			commit(m.kafka.site, c, 10)
		}),
		section("Move the consumers", func(c *check) {
			hasCommitted(m.chronik, c, 10)
			commit(m.chronik, c, 20)
			writeNumbers(c, m.kafka.client, write{topic: ordersTopic, partition: 0, first: 21, last: 30}, time.Time{})
		}),
		section("Move the producers", func(c *check) {
			m.awaitCopies(c, ordersTopic)
			hasCommitted(m.chronik, c, 20)
			writeNumbers(c, m.chronik.client, write{topic: ordersTopic, partition: 0, first: 31, last: 40}, time.Time{})
			commit(m.chronik, c, 35)
		}),
		section("Go back", func(c *check) {
			m.awaitCopiedBack(c, ordersTopic)
			hasCommitted(m.kafka.site, c, 35)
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
	path := "PATH=" + filepath.Dir(c.serverPath()) + string(filepath.ListSeparator) + os.Getenv("PATH")
	for _, block := range blocks {
		c.Exec(line{Name: block[1], Args: []string{"sh", "-ec", block[1]}, Dir: m.programs.Dir, Limit: 2 * settleMax,
			Env: append(m.environment(), path, "KAFKA="+m.kafka.Nodes[0].SecureAddr)})
	}
}

// commit sets the offset of guideGroup.
func commit(s *site, c *check, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(ordersTopic, 0, offset, -1)
	c.await(func() error { return s.admin.CommitAllOffsets(c.Ctx, guideGroup, offsets) })
}

// hasCommitted checks the offset of guideGroup in the first answer that is no error.
func hasCommitted(s *site, c *check, want int64) {
	var offsets kadm.OffsetResponses
	c.await(func() (err error) {
		offsets, err = s.admin.FetchOffsets(c.Ctx, guideGroup)
		return errors.Join(err, offsets.Error())
	})
	c.Equal("offset of "+guideGroup, offsets[ordersTopic][0].At, want)
}
