// The load of tests/bench/share: fills a topic, or consumes it with a share group.
//
//	fill BOOTSTRAP TOPIC RECORDS BYTES
//	work BOOTSTRAP TOPIC GROUP WORKERS MAX_RECORDS RECORDS MS PAUSE_MS
//
// The workers join, print "ready", and begin when they read a line. They end after RECORDS records or MS milliseconds, and print JSON.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const producerBatchBytes = 16384 // The default of Apache's client.

// Enough for a poll. Kafka examines all the bytes that a request allows, so the default of 50 MiB would slow it down on a backlog.
const fetchBytes = 512 << 10

func number(index int) int {
	n, err := strconv.Atoi(os.Args[index])
	if err != nil {
		log.Fatal(err)
	}
	return n
}

// The client's own waits after an error are short, so that a pause is the cluster's.
func client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(os.Args[2]), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }), kgo.DisableClientMetrics())...)
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func fill(topic string, count, size int) {
	c := client(kgo.ProducerBatchMaxBytes(producerBatchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	value := make([]byte, size)
	for range count {
		c.Produce(context.Background(), &kgo.Record{Topic: topic, Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				log.Fatal(err)
			}
		})
	}
	if err := c.Flush(context.Background()); err != nil {
		log.Fatal(err)
	}
}

// tally counts the records whose acknowledgement the broker has confirmed.
type tally struct {
	sync.Mutex
	Acknowledged int     `json:"acknowledged"`
	Seconds      float64 `json:"seconds"`
	PauseMs      float64 `json:"pause_ms"` // The longest time without a confirmation in one partition.
	last         map[int32]time.Time
}

func (t *tally) notePause(partition int32, now time.Time) {
	if before, ok := t.last[partition]; ok {
		t.PauseMs = max(t.PauseMs, now.Sub(before).Seconds()*1000)
	}
	t.last[partition] = now
}

func (t *tally) add(partition int32, count int) int {
	t.Lock()
	defer t.Unlock()
	t.notePause(partition, time.Now())
	t.Acknowledged += count
	return t.Acknowledged
}

type worker struct {
	*kgo.Client
	failed sync.Map // The partitions whose acknowledgements were refused since the last poll.
}

func (w *worker) onAcknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	for _, result := range results {
		if result.Err != nil {
			w.failed.Store(result.Partition, true)
		}
	}
}

func (w *worker) run(ctx context.Context, stop func(), t *tally, total int, pause time.Duration) {
	for ctx.Err() == nil {
		counts := map[int32]int{}
		w.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			counts[r.Partition]++
			r.Ack(kgo.AckAccept)
		})
		if w.FlushAcks(ctx) != nil {
			return
		}
		for partition, count := range counts {
			if _, has := w.failed.LoadAndDelete(partition); !has && t.add(partition, count) >= total {
				stop()
			}
		}
		time.Sleep(pause)
	}
}

func work(topic, group string, count, maxRecords, total int, limit, pause time.Duration) {
	workers := make([]worker, count)
	for i := range workers {
		w := &workers[i]
		options := []kgo.Opt{kgo.ShareGroup(group), kgo.ShareMaxRecords(int32(maxRecords)), kgo.ShareAckCallback(w.onAcknowledged),
			kgo.FetchMaxWait(500 * time.Millisecond), kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(fetchBytes)}
		if maxRecords < 100 { // Less than a batch of the producer.
			options = append(options, kgo.ShareMaxRecordsStrict())
		}
		w.Client = client(options...)
		w.PauseFetchTopics(topic)
		w.AddConsumeTopics(topic)
	}
	fmt.Println("ready")
	if _, err := bufio.NewReader(os.Stdin).ReadString('\n'); err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), limit)
	defer stop()
	t, began := tally{last: map[int32]time.Time{}}, time.Now()
	for i := range workers {
		workers[i].ResumeFetchTopics(topic)
		go workers[i].run(ctx, stop, &t, total, pause)
	}
	<-ctx.Done()
	t.Lock()
	t.Seconds = time.Since(began).Seconds()
	for partition := range t.last {
		t.notePause(partition, time.Now())
	}
	if err := json.NewEncoder(os.Stdout).Encode(&t); err != nil {
		log.Fatal(err)
	}
}

func main() {
	if os.Args[1] == "fill" {
		fill(os.Args[3], number(4), number(5))
		return
	}
	work(os.Args[3], os.Args[4], number(5), number(6), number(7), time.Duration(number(8))*time.Millisecond,
		time.Duration(number(9))*time.Millisecond)
}
