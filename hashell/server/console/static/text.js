// Formatting and matching of plain text.

export const formatCount = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

/** Format epoch seconds in the browser's time zone, with the date unless it is today. */
export function formatTime(seconds) {
  const date = new Date(seconds * 1000);
  const time = date.toTimeString().slice(0, 8);
  if (date.toDateString() === new Date().toDateString()) return time;
  return `${date.toLocaleDateString("en", { dateStyle: "medium" })} ${time}`;
}

export function formatDuration(seconds) {
  return seconds < 120 ? `${seconds.toFixed(1)} s` : `${Math.round(seconds / 60)} min`;
}

/** Return whether every word of `query` occurs in one of `texts`, ignoring case. */
export function matches(query, texts) {
  const haystack = texts.join(" ").toLowerCase();
  return query.toLowerCase().split(/\s+/).every((word) => haystack.includes(word));
}
