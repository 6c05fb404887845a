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

// RunMoveGuide runs the commands of docs/start/move-from-kafka.md unchanged, and checks what each section promises.
func RunMoveGuide(s *Suite) {
	m := &twoSites{Pair{Suite: s}}
	section := func(title string, then func(*Check)) Step {
		return Step{Name: title, Run: func(c *Check) { m.runSection(c, title); then(c) }}
	}
	m.RunSteps([]Step{
		{Name: "Kafka has a topic, a group and a login", Run: func(c *Check) {
			m.start(c, NewestKafka(), 1)
			addMirrorUser(m.Kafka, c, m.Programs.Dir)
			m.Kafka.CreateTopic(c, ordersTopic, 1)
			WriteNumbers(c, m.Kafka.Client, Write{Topic: ordersTopic, Partition: 0, First: 1, Last: 20}, time.Time{})
			commit(m.Kafka.Site, c, 5)
		}},
		section("Check", func(*Check) {}),
		section("Copy", func(c *Check) {
			m.awaitCopies(c, ordersTopic)
			commit(m.Kafka.Site, c, 10)
		}),
		section("Move the consumers", func(c *Check) {
			hasCommitted(m.Chronik, c, 10)
			commit(m.Chronik, c, 20)
			WriteNumbers(c, m.Kafka.Client, Write{Topic: ordersTopic, Partition: 0, First: 21, Last: 30}, time.Time{})
		}),
		section("Move the producers", func(c *Check) {
			m.awaitCopies(c, ordersTopic)
			hasCommitted(m.Chronik, c, 20)
			WriteNumbers(c, m.Chronik.Client, Write{Topic: ordersTopic, Partition: 0, First: 31, Last: 40}, time.Time{})
			commit(m.Chronik, c, 35)
		}),
		section("Go back", func(c *Check) {
			m.awaitCopiedBack(c, ordersTopic)
			hasCommitted(m.Kafka.Site, c, 35)
			c.Await(func() error { return m.tryWrite(c, m.Kafka.Site, ordersTopic) })
			_, err := m.Chronik.Admin.DeleteTopic(c.Ctx, ordersTopic)
			c.NoError(err)
		}),
		section("Finish", func(c *Check) {
			c.Await(func() error {
				return ErrorUnless(!strings.Contains(m.mirror(c, "list"), m.Kafka.Nodes[0].SecureAddr), "the mirror is still listed")
			})
		}),
	})
}

// runSection has a shell run the commands under one of the page's headings.
func (m *twoSites) runSection(c *Check, title string) {
	_, section, _ := strings.Cut(c.ReadFile(filepath.Join(c.Tools.Checkout(), "docs", "start", "move-from-kafka.md")), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```\n(.*?)```").FindAllStringSubmatch(section, -1)
	c.NoError(ErrorUnless(len(blocks) > 0, "the section has no commands"))
	path := "PATH=" + filepath.Dir(c.ServerPath()) + string(filepath.ListSeparator) + os.Getenv("PATH")
	for _, block := range blocks {
		c.Exec(line{Name: block[1], Args: []string{"sh", "-ec", block[1]}, Dir: m.Programs.Dir, Limit: 2 * SettleTimeout,
			Env: append(m.environment(), path, "KAFKA="+m.Kafka.Nodes[0].SecureAddr)})
	}
}

// commit sets the offset of guideGroup.
func commit(s *Site, c *Check, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(ordersTopic, 0, offset, -1)
	c.Await(func() error { return s.Admin.CommitAllOffsets(c.Ctx, guideGroup, offsets) })
}

// hasCommitted checks the offset of guideGroup in the first answer that is no error.
func hasCommitted(s *Site, c *Check, want int64) {
	var offsets kadm.OffsetResponses
	c.Await(func() (err error) {
		offsets, err = s.Admin.FetchOffsets(c.Ctx, guideGroup)
		return errors.Join(err, offsets.Error())
	})
	c.Equal("offset of "+guideGroup, offsets[ordersTopic][0].At, want)
}
