package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"forebay/sinks/registry/internal/lineage"
)

// Bounds for the other versions of one schema.
const (
	// maxSubjects bounds the subjects whose versions are read, if several have the schema.
	maxSubjects = 8
	// maxVersions bounds the versions that are read on each side of the schema's own.
	maxVersions = 100
)

// history is what the other versions of a schema say about its fields.
type history struct {
	renames lineage.Renames
	// newest has the last version of each subject that was known when the schema was fetched.
	newest map[string]int
	// unlisted is true if the registry has not listed the schema's other versions.
	unlisted bool
	// doubtfulRename is the result of [Schema.DoubtfulRename].
	doubtfulRename string
	outdated       atomic.Bool
}

// LacksHistory tells whether the registry has refused to list the other versions of the schema. Only
// the aliases of Avro then reveal that a field was renamed.
func (s *Schema) LacksHistory() bool { return s.unlisted }

// IsOutdated tells whether the schema has been removed from the cache, for example because a newer
// version may rename its fields. The schema still decodes correctly.
func (s *Schema) IsOutdated() bool { return s.outdated.Load() }

// FollowRenames makes the client read the other versions of each schema that it fetches by an id. Call
// it before the first lookup.
func (c *Client) FollowRenames() { c.followsRenames = true }

// addHistory finds the names that the fields of a schema have in the other versions of its subjects.
// named is the version that the registry has named together with the schema, if it has.
func (c *Client) addHistory(ctx context.Context, s *Schema, named reference) error {
	own := s.outline()
	if len(own) == 0 { // such as a key that is a string
		return nil
	}
	s.renames, s.newest = lineage.Renames{}, map[string]int{}
	places, err := c.placesOf(ctx, s.ref(), named)
	if err != nil && !errors.Is(err, errNotListed) {
		return err
	}
	// The registry's user may lack access to another team's subject that has the same schema.
	for _, place := range places {
		if err := c.addSubject(ctx, s, place); err != nil && !errors.Is(err, errNotListed) {
			return err
		}
	}
	s.unlisted = len(s.newest) == 0
	s.renames.Merge(own.Aliases())
	s.doubtfulRename = s.findDoubtfulRename()
	return nil
}

// placesOf returns the versions as which a schema is registered, one for each subject.
func (c *Client) placesOf(ctx context.Context, r Ref, named reference) (places []reference, err error) {
	if r.ByGUID {
		places, err = c.versionsOfGUID(ctx, r)
	} else {
		places, err = c.versionsOf(ctx, r.in(c.context))
	}
	switch {
	case err != nil && !errors.Is(err, errNotListed):
		return nil, err
	case len(places) == 0 && named.Subject != "" && named.Version > 0:
		return []reference{named}, nil
	case len(places) == 0:
		return nil, errNotListed
	}
	slices.SortFunc(places, func(a, b reference) int { return cmp.Or(cmp.Compare(a.Subject, b.Subject), a.Version-b.Version) })
	places = slices.CompactFunc(places, func(a, b reference) bool { return a.Subject == b.Subject })
	return places[:min(len(places), maxSubjects)], nil
}

func (c *Client) versionsOf(ctx context.Context, id lookup) ([]reference, error) {
	path, query, _ := strings.Cut(id.path, "?")
	return getOptional[[]reference](ctx, &c.server, path+"/versions?"+strings.TrimSuffix("deleted=true&"+query, "&"), "the subjects of "+id.what)
}

// contextID is the ID that a schema has in one context.
type contextID struct {
	Context string
	ID      int
}

// versionsOfGUID includes all contexts, because a GUID does not say which one the producer uses.
func (c *Client) versionsOfGUID(ctx context.Context, guid Ref) (all []reference, _ error) {
	l := guid.in(c.context)
	ids, err := getOptional[[]contextID](ctx, &c.server, l.path+"/ids", "the IDs of "+l.what)
	if err != nil {
		return nil, err
	}
	for _, id := range ids[:min(len(ids), maxSubjects)] {
		within := "." + strings.TrimPrefix(id.Context, ".")
		versions, err := c.versionsOf(ctx, Ref{ID: id.ID}.in(within))
		if err != nil && !errors.Is(err, errNotListed) {
			return nil, err
		}
		for _, version := range versions {
			if within != c.context && ContextOf(version.Subject) == "" {
				version.Subject = ":" + within + ":" + version.Subject
			}
			all = append(all, version)
		}
	}
	return all, nil
}

func (c *Client) addSubject(ctx context.Context, s *Schema, own reference) error {
	subject := qualify(own.Subject, c.context)
	numbers, err := getOptional[[]int](ctx, &c.server, "/subjects/"+url.PathEscape(subject)+"/versions?deleted=true", fmt.Sprintf("the versions of subject %q", subject))
	if err != nil {
		return err
	}
	numbers = slices.Compact(slices.Sorted(slices.Values(append(numbers, own.Version))))
	s.newest[subject] = numbers[len(numbers)-1]
	at := slices.Index(numbers, own.Version)
	numbers = numbers[max(0, at-maxVersions):min(len(numbers), at+1+maxVersions)]
	versions := make([]lineage.Outline, len(numbers))
	for i, number := range numbers {
		if number == own.Version {
			at, versions[i] = i, s.outline()
		} else if versions[i], err = c.outlineOf(ctx, reference{Subject: subject, Version: number}); err != nil {
			return err
		}
	}
	s.renames.Merge(lineage.RenamesIn(versions, at))
	return nil
}

// outlineOf returns nil for a version that is gone or unreadable, because no record needs it.
func (c *Client) outlineOf(ctx context.Context, version reference) (o lineage.Outline, err error) {
	err = c.cache.outlineLookups.Do(ctx, version, func() error {
		var known bool
		if o, known = c.cache.outline(version); known {
			return nil
		}
		switch s, _, err := c.load(ctx, version.in(c.context)); {
		case err == nil:
			o = s.outline()
		case !errors.Is(err, ErrUnknown) && !errors.As(err, new(unusableError)):
			return err
		}
		c.cache.keepOutline(version, o)
		return nil
	})
	return o, err
}

// knowsNewerVersion tells whether h has seen a later version of one of the other's subjects.
func (h *history) knowsNewerVersion(other *history) bool {
	for subject, newest := range h.newest {
		if known, has := other.newest[subject]; has && known < newest {
			return true
		}
	}
	return false
}
