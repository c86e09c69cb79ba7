package work

import "gregor/compat/bench/stats"

// Compare measures a subject and its baseline so many times each. Which is first changes with each turn and each round.
// measure returns a figure for each key. The result has the medians as key, key-baseline and key-ratio.
func (e *Env) Compare(turns int, measure func(subject bool) ([]float64, error), keys ...string) (Values, error) {
	samples := map[string][]float64{}
	for turn := range turns {
		subjectFirst := (e.Round+turn)%2 == 1
		figures := map[bool][]float64{}
		for _, subject := range []bool{subjectFirst, !subjectFirst} {
			var err error
			if figures[subject], err = measure(subject); err != nil {
				return nil, err
			}
		}
		for i, key := range keys {
			subject, baseline := figures[true][i], figures[false][i]
			samples[key] = append(samples[key], subject)
			samples[key+"-baseline"] = append(samples[key+"-baseline"], baseline)
			samples[key+"-ratio"] = append(samples[key+"-ratio"], subject/baseline)
		}
	}
	values := Values{}
	for key, all := range samples {
		values[key] = stats.Median(all)
	}
	return values, nil
}

// Scaled returns a size times Scale, and at least 1.
func (e *Env) Scaled(size int) int { return max(int(float64(size)*e.Scale), 1) }
