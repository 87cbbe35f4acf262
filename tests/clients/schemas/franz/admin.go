// Calls each method of sr.Client.
package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

func code(err error) int {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return response.ErrorCode
	}
	check(err)
	return 0
}

func codeOf[T any](_ T, err error) int { return code(err) }

func record(fields string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"Franz","fields":[` + fields + `]}`}
}

// Returns claims: a name, what is expected, and what was found.
func admin(c *sr.Client) (claims [][3]any) {
	equal := func(name string, expected, found any) { claims = append(claims, [3]any{name, expected, found}) }
	with := func(params ...sr.Param) context.Context { return sr.WithParams(background, params...) }
	const subject, referrer = "franz admin/1", "franz admin/2"
	ctx, first, second := background, record(""), record(`{"name":"a","type":"int","default":0}`)
	broken := record(`{"name":"b","type":"int"}`)

	equal("SupportedTypes", 3, len(must(c.SupportedTypes(ctx))))
	one, two := must(c.CreateSchema(ctx, subject, first)), must(c.CreateSchema(ctx, subject, second))
	equal("CreateSchema", []int{1, 2, one.ID + 1}, []int{one.Version, two.Version, two.ID})
	equal("RegisterSchema", one.ID, must(c.RegisterSchema(ctx, subject, first, -1, -1)))
	equal("an incompatible schema", 40901, codeOf(c.CreateSchema(ctx, subject, broken)))
	equal("an invalid schema", 42201, codeOf(c.CreateSchema(ctx, subject, sr.Schema{Schema: "{"})))
	equal("LookupSchema", two, must(c.LookupSchema(ctx, subject, second)))
	equal("LookupSchema of an unknown one", 40403, codeOf(c.LookupSchema(ctx, subject, broken)))
	equal("Subjects", []string{subject}, must(c.Subjects(with(sr.SubjectPrefix("franz admin")))))
	equal("SubjectVersions", []int{2}, must(c.SubjectVersions(with(sr.Offset(1), sr.Limit(1)), subject)))
	equal("SchemaByID", first, must(c.SchemaByID(ctx, one.ID)))
	equal("SchemaTextByID", first.Schema, must(c.SchemaTextByID(ctx, one.ID)))
	equal("SchemaByGUID", first, must(c.SchemaByGUID(ctx, one.GUID)).Schema)
	equal("SchemaIDsByGUID", []sr.ContextID{{Context: ".", ID: one.ID}}, must(c.SchemaIDsByGUID(ctx, one.GUID)))
	equal("SubjectsByID", []string{subject}, must(c.SubjectsByID(ctx, one.ID)))
	equal("SchemaVersionsByID", []sr.SubjectVersion{{Subject: subject, Version: 2}}, must(c.SchemaVersionsByID(ctx, two.ID)))
	equal("SchemaUsagesByID", []sr.SubjectSchema{two}, must(c.SchemaUsagesByID(ctx, two.ID)))
	equal("SchemaByVersion", two, must(c.SchemaByVersion(ctx, subject, -1)))
	equal("SchemaTextByVersion", second.Schema, must(c.SchemaTextByVersion(ctx, subject, 2)))
	equal("Schemas", []sr.SubjectSchema{one, two}, must(c.Schemas(ctx, subject)))
	equal("AllSchemas", []sr.SubjectSchema{two}, must(c.AllSchemas(with(sr.SubjectPrefix(subject), sr.LatestOnly))))

	annotated := sr.Schema{Schema: `["null","Franz"]`, References: []sr.SchemaReference{{Name: "Franz", Subject: subject, Version: 1}},
		SchemaMetadata: &sr.SchemaMetadata{Properties: map[string]string{"owner": "shop"}},
		SchemaRuleSet: &sr.SchemaRuleSet{DomainRules: []sr.SchemaRule{
			{Name: "set", Kind: sr.SchemaRuleKindCondition, Mode: sr.SchemaRuleModeWrite, Type: "CEL", Tags: []string{"A"}, Expr: "true"}}}}
	union := must(c.CreateSchema(ctx, referrer, annotated))
	equal("references, metadata and rules are returned", annotated, union.Schema)
	equal("SchemaReferences", []sr.SubjectSchema{union}, must(c.SchemaReferences(ctx, subject, 1)))
	equal("DeleteSchema with a referrer", 42206, code(c.DeleteSchema(ctx, subject, 1, sr.SoftDelete)))

	verdict := must(c.CheckCompatibility(with(sr.Verbose), subject, -1, broken))
	equal("CheckCompatibility", []bool{false, true},
		[]bool{verdict.Is, strings.Contains(strings.Join(verdict.Messages, ""), "READER_FIELD_MISSING_DEFAULT_VALUE")})
	equal("CheckCompatibility with all versions", true, must(c.CheckCompatibility(ctx, subject, -2, second)).Is)
	equal("Compatibility without one", 40408, code(c.Compatibility(ctx, subject)[0].Err))
	equal("Compatibility with DefaultToGlobal", "BACKWARD", c.Compatibility(with(sr.DefaultToGlobal), subject)[0].Level)
	for _, name := range []string{subject, sr.GlobalSubject} {
		settings := sr.SetCompatibility{Level: sr.CompatFullTransitive, Normalize: true}
		equal("SetCompatibility "+name, "FULL_TRANSITIVE", c.SetCompatibility(ctx, settings, name)[0].Level)
		found := c.Compatibility(ctx, name)[0]
		equal("Compatibility "+name, []any{"FULL_TRANSITIVE", true}, []any{found.Level, found.Normalize})
		equal("ResetCompatibility "+name, 0, code(c.ResetCompatibility(ctx, name)[0].Err))
	}
	equal("Compatibility after the reset", "BACKWARD", c.Compatibility(ctx)[0].Level)

	equal("SetMode", "READONLY", c.SetMode(ctx, sr.ModeReadOnly, subject)[0].Mode)
	modes := c.Mode(ctx, subject, sr.GlobalSubject)
	equal("Mode", []string{"READONLY", "READWRITE"}, []sr.Mode{modes[0].Mode, modes[1].Mode})
	equal("a change in the mode READONLY", 42205, codeOf(c.DeleteSubject(ctx, subject, sr.SoftDelete)))
	equal("ResetMode", 0, code(c.ResetMode(ctx, subject)[0].Err))

	inner := sr.InContext(ctx, ".franz")
	check(c.SetMode(inner, sr.ModeImport, "imported")[0].Err)
	imported := must(c.CreateSchemaWithIDAndVersion(inner, "imported", first, 500, 7))
	equal("CreateSchemaWithIDAndVersion", []any{":.franz:imported", 500, 7}, []any{imported.Subject, imported.ID, imported.Version})
	equal("Contexts", []string{".", ".franz"}, must(c.Contexts(ctx)))
	check(c.ResetMode(inner, "imported")[0].Err)
	for _, name := range []string{":.franz:imported", referrer} {
		must(c.DeleteSubject(ctx, name, sr.SoftDelete))
		must(c.DeleteSubject(ctx, name, sr.HardDelete))
	}
	check(c.DeleteContext(ctx, ".franz"))
	equal("DeleteContext", false, slices.Contains(must(c.Contexts(ctx)), ".franz"))

	equal("a hard delete comes second", 40407, code(c.DeleteSchema(ctx, subject, 2, sr.HardDelete)))
	check(c.DeleteSchema(ctx, subject, 2, sr.SoftDelete))
	equal("DeleteSchema", []int{2}, must(c.SubjectVersions(with(sr.DeletedOnly), subject)))
	check(c.DeleteSchema(ctx, subject, 2, sr.HardDelete))
	equal("DeleteSchema, hard", 40403, codeOf(c.SchemaByID(ctx, two.ID)))
	equal("DeleteSubject", []int{1}, must(c.DeleteSubject(ctx, subject, sr.SoftDelete)))
	equal("DeleteSubject, hard", []int{1}, must(c.DeleteSubject(ctx, subject, sr.HardDelete)))
	equal("a deleted subject", 40401, codeOf(c.SubjectVersions(with(sr.ShowDeleted), subject)))
	return claims
}
