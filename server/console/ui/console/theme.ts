export const themes = ['system', 'light', 'dark'] as const;
export type Theme = (typeof themes)[number];

const place = 'muster:theme';

export const storedTheme = (): Theme => themes.find((t) => t === localStorage.getItem(place)) ?? 'system';

export function applyTheme(theme = storedTheme()): void {
  localStorage.setItem(place, theme);
  document.documentElement.dataset.theme = theme;
}
