package status

import (
	"context"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
)

var laneTables = forward.New("tableCounts", laneReader.tables)

// Tables asks all leaders at once. A leader of 0.6 cannot be asked.
func (p pagePorts) Tables(ctx context.Context) []*page.LaneTables {
	ctx, cancel := context.WithTimeout(ctx, p.lanes.AskTimeout())
	defer cancel()
	all := p.lanes.All()
	counted := make([]*page.LaneTables, len(all))
	var asking sync.WaitGroup
	for k, local := range all {
		asking.Go(func() {
			if tables, err := laneTables.Call(ctx, p.lists.router(), local.Number, struct{}{}); err == nil {
				counted[k] = &tables
			}
		})
	}
	asking.Wait()
	return counted
}

func (local laneReader) tables(context.Context, struct{}) (page.LaneTables, error) {
	_, lead := local.View()
	if lead == nil {
		return page.LaneTables{}, forward.Refuse(api.ErrNotLeader, "this node does not lead lane %d", local.Number)
	}
	counted := page.LaneTables{Tables: lead.Tables.BySink(), Since: map[string]time.Time{}}
	for sink, counts := range lead.Batcher.Counts() {
		counted.Since[sink] = counts.Since
	}
	return counted, nil
}
