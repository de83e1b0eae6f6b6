extends: built-in
deviations:
- requirement: proxy-internal-local-drops
  symptom: 'answered|app-[0-9]'
  reason: A node without local endpoints falls back to remote ones.
  link: https://example.com/issues/123
