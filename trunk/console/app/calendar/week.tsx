// A week by the hour. A narrow window lists its days instead.

import { inLanes } from './lanes.ts';
import { DAY_MS, HOUR_MS, formatWall } from './time.ts';
import { Agenda, Chip, type Props, chipKey, dayName, onDay } from './views.tsx';

/** The hours that are shown even if they are empty. */
const [FIRST_HOUR, END_HOUR] = [8, 20];

const percent = (part: number) => `${part * 100}%`;

export function Week({ days, found, view }: Props) {
  const columns = days.map((day) => {
    const own = onDay(found, day);
    const whole = own.filter((it) => it.allDay || it.to - it.from >= DAY_MS);
    const timed = own.filter((it) => !whole.includes(it));
    return { day, whole, boxes: inLanes(timed, day) };
  });
  const all = columns.flatMap(({ boxes }) => boxes);
  const first = Math.min(FIRST_HOUR, ...all.map(({ top }) => Math.floor(top / HOUR_MS)));
  const end = Math.max(END_HOUR, ...all.map(({ bottom }) => Math.ceil(bottom / HOUR_MS)));
  const hours = Array.from({ length: end - first }, (_, at) => (first + at) * HOUR_MS);
  const height = (ms: number) => percent(ms / HOUR_MS / hours.length);
  return (
    <>
      <div class="card week">
        <div class="week-scale" aria-hidden="true">
          {hours.map((hour) => (
            <small key={hour}>{formatWall(hour, { hour: 'numeric' })}</small>
          ))}
        </div>
        {columns.map(({ day, whole, boxes }) => (
          <section key={day} aria-label={dayName(day)}>
            <h3 aria-current={day === view.today ? 'date' : undefined}>
              {formatWall(day, { weekday: 'short' })} {new Date(day).getUTCDate()}
            </h3>
            <div class="week-whole">
              {whole.map((entry) => (
                <Chip key={chipKey(entry)} {...{ entry, day, view }} />
              ))}
            </div>
            <div class="week-hours">
              {boxes.map(({ entry, top, bottom, lane, lanes }) => (
                <div
                  key={chipKey(entry)}
                  style={{
                    top: height(top - hours[0]),
                    height: height(bottom - top),
                    left: percent(lane / lanes),
                    width: percent(1 / lanes),
                  }}
                >
                  <Chip {...{ entry, day, view }} />
                </div>
              ))}
            </div>
          </section>
        ))}
      </div>
      <div class="week-list stack">
        <Agenda {...{ days, found, view }} />
      </div>
    </>
  );
}
