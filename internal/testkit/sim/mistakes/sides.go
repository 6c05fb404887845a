package mistakes

// sides returns the mistakes in changing sides. The model test finds each with a scenario in which the clusters differ.
func sides() []Mistake {
	foundBy := func(scenario, name, what string, edits ...Edit) Mistake {
		return Mistake{Name: name, What: what, Package: modelDir, Test: "TestScenarios/sides-" + scenario, Edits: edits}
	}
	return []Mistake{
		foundBy("keep-their-history", "old-side-takes-the-retention", "gives a reversal's old side the other side's retention and log start",
			Edit{mirrorDir + "/follow/history.go", `if differs {`, `if differs && false {`},
		),
		foundBy("keep-their-history", "tail-not-in-the-account", "truncates the old side without saying so",
			Edit{mirrorDir + "/reverse/account.go", `if s.tailRecords > 0 {`, `if s.tailRecords < 0 {`},
		),
		foundBy("keep-their-history", "account-counts-too-much", "counts a record as lost that the old side keeps",
			Edit{mirrorDir + "/reverse/account.go", `s.entry(loss.KindPartition, s.cutFrom, s.oldEnd,`, `s.entry(loss.KindPartition, s.cutFrom-1, s.oldEnd,`},
		),
		foundBy("way-back-into-shorter-retention", "reversal-without-consent", "reverses although nobody has accepted the account",
			Edit{mirrorDir + "/reverse/reverse.go", `return r.options.Accept.Require(r.Plan.LeftOut)`, `return nil`},
			Edit{mirrorDir + "/reverse/copyback/copy.go", `c.Accept.Require(c.account())`, `c.Accept.Require(nil)`},
		),
		foundBy("revoked-right-before-a-reversal", "revoked-right-stays", "leaves the old side an ACL that the side in use revokes",
			Edit{mirrorDir + "/reverse/account.go", `return result.Shared, err`, `return mirrorjob.SharedRights{}, err`},
		),
		foundBy("topic-deleted-after-its-copy", "deleted-topic-not-named", "leaves a deleted topic out of the account if the mirror has a copy",
			Edit{mirrorDir + "/follow/inventory.go", `|| m.Meta().WasPromoted(name)`, `|| m.Image().Topics.ByName(name) != nil`},
		),
		foundBy("recreated-topic", "recreated-topic-not-copied", "keeps a topic's copy in the place of its successor's",
			Edit{mirrorDir + "/follow/absence.go", `controller.SetAsideCopy{Topic: t.ID}`, `controller.SetAsideCopy{}`},
		),
	}
}
