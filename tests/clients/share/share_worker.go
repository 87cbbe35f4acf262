// share_worker BOOTSTRAP GROUP TOPIC -- a share consumer of franz-go; see README.md.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

func decide(r *kgo.Record) kgo.AckStatus {
	switch kind := strings.Fields(string(r.Value))[0]; {
	case kind == "poison" || (kind == "flaky" && r.DeliveryCount() == 1):
		return kgo.AckRelease
	case kind == "bad":
		return kgo.AckReject
	}
	return kgo.AckAccept
}

func main() {
	var failed sync.Map // The partitions whose acknowledgements were refused since the last poll.
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ShareGroup(os.Args[2]),
		kgo.ConsumeTopics(os.Args[3]), kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err != nil {
					failed.Store(result.Partition, true)
				}
			}
		}))
	if err != nil {
		log.Fatal(err)
	}
	for {
		records := client.PollFetches(context.Background()).Records()
		for _, r := range records {
			fmt.Println("got", r.DeliveryCount(), string(r.Value))
			r.Ack(decide(r))
		}
		if err := client.FlushAcks(context.Background()); err != nil {
			log.Fatal(err)
		}
		for _, r := range records {
			if _, has := failed.Load(r.Partition); !has && decide(r) != kgo.AckRelease {
				fmt.Println("done", r.DeliveryCount(), string(r.Value))
			}
		}
		failed.Clear()
	}
}
