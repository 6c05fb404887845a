package mirroring

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// guideGroup is the group that the page moves first.
const guideGroup = "billing"

// RunMoveGuide runs the commands of docs/start/move-from-kafka.md unchanged, and checks what each section promises.
func RunMoveGuide(s *harness.Suite) {
	m := &twoSites{sites.Pair{Suite: s}}
	team := []string{"payments", "refunds"}
	section := func(title string, then func(*harness.Check)) sites.Step {
		return sites.Step{Name: title, Run: func(c *harness.Check) { m.runSection(c, title); then(c) }}
	}
	m.RunSteps([]sites.Step{
		{Name: "Kafka has a topic, a group and a login", Run: func(c *harness.Check) {
			m.start(c, sites.NewestKafka(), 1)
			addMirrorUser(m.Kafka, c, m.Programs.Dir)
			for _, topic := range append(team, ordersTopic) {
				m.Kafka.CreateTopic(c, topic, 1)
			}
			sites.WriteNumbers(c, m.Kafka.Client, workload.Write{Topic: ordersTopic, Partition: 0, First: 1, Last: 20}, time.Time{})
			commit(m.Kafka.Site, c, 5)
		}},
		section("Check", func(*harness.Check) {}),
		section("Copy", func(c *harness.Check) {
			m.awaitCopies(c, ordersTopic)
			commit(m.Kafka.Site, c, 10)
		}),
		section("Move the consumers", func(c *harness.Check) {
			hasCommitted(m.Chronik, c, 10)
			commit(m.Chronik, c, 20)
			sites.WriteNumbers(c, m.Kafka.Client, workload.Write{Topic: ordersTopic, Partition: 0, First: 21, Last: 30}, time.Time{})
		}),
		section("Move team by team", func(c *harness.Check) {
			c.Await(func() error { return m.tryWrite(c, m.Kafka.Site, team[0]) })
			deleted, err := m.Chronik.Admin.DeleteTopics(c.Ctx, team...)
			c.NoError(errors.Join(err, deleted.Error()))
			m.awaitCopies(c, team...)
		}),
		section("Move the producers", func(c *harness.Check) {
			m.awaitCopies(c, ordersTopic)
			hasCommitted(m.Chronik, c, 20)
			sites.WriteNumbers(c, m.Chronik.Client, workload.Write{Topic: ordersTopic, Partition: 0, First: 31, Last: 40}, time.Time{})
			commit(m.Chronik, c, 35)
		}),
		section("Go back", func(c *harness.Check) {
			m.awaitCopiedBack(c, ordersTopic)
			hasCommitted(m.Kafka.Site, c, 35)
			c.Await(func() error { return m.tryWrite(c, m.Kafka.Site, ordersTopic) })
			deleted, err := m.Chronik.Admin.DeleteTopics(c.Ctx, append(team, ordersTopic)...)
			c.NoError(errors.Join(err, deleted.Error()))
		}),
		section("Finish", func(c *harness.Check) {
			c.Await(func() error {
				return harness.ErrorUnless(!strings.Contains(m.mirror(c, "list"), m.Kafka.Nodes[0].SecureAddr),
					"the mirror is still listed")
			})
		}),
	})
}

// runSection has a shell run the commands under one of the page's headings.
func (m *twoSites) runSection(c *harness.Check, title string) {
	_, section, _ := strings.Cut(c.ReadFile(filepath.Join(c.Tools.Checkout(), "docs", "start", "move-from-kafka.md")), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```\n(.*?)```").FindAllStringSubmatch(section, -1)
	c.NoError(harness.ErrorUnless(len(blocks) > 0, "the section has no commands"))
	path := "PATH=" + filepath.Dir(c.ServerPath()) + string(filepath.ListSeparator) + os.Getenv("PATH")
	for _, block := range blocks {
		c.Exec(command.Line{Name: block[1], Args: []string{"sh", "-ec", block[1]}, Dir: m.Programs.Dir,
			Limit: 2 * harness.SettleTimeout,
			Env:   append(m.environment(), path, "KAFKA="+m.Kafka.Nodes[0].SecureAddr)})
	}
}

// commit sets the offset of guideGroup.
func commit(s *sites.Site, c *harness.Check, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(ordersTopic, 0, offset, -1)
	c.Await(func() error { return s.Admin.CommitAllOffsets(c.Ctx, guideGroup, offsets) })
}

// hasCommitted checks the offset of guideGroup in the first answer that is no error.
func hasCommitted(s *sites.Site, c *harness.Check, want int64) {
	var offsets kadm.OffsetResponses
	c.Await(func() (err error) {
		offsets, err = s.Admin.FetchOffsets(c.Ctx, guideGroup)
		return errors.Join(err, offsets.Error())
	})
	c.Equal("offset of "+guideGroup, offsets[ordersTopic][0].At, want)
}
