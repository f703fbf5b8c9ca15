import js from '@eslint/js';
import { defineConfig } from 'eslint/config';
import hooks from 'eslint-plugin-react-hooks';
import ts from 'typescript-eslint';

export default defineConfig({
  files: ['**/*.ts', '**/*.tsx'],
  ignores: ['console/operations.ts'],
  extends: [js.configs.recommended, ts.configs.recommendedTypeChecked, hooks.configs.flat.recommended],
  languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  rules: {
    '@typescript-eslint/explicit-function-return-type': ['error', { allowExpressions: true }],
    // This rule only tells where the React Compiler would skip a component, and the build does not use that compiler.
    'react-hooks/preserve-manual-memoization': 'off',
    // Text from users must never become markup.
    'no-restricted-syntax': [
      'error',
      "JSXAttribute[name.name='dangerouslySetInnerHTML']",
      'MemberExpression[property.name=/^(innerHTML|outerHTML|insertAdjacentHTML)$/]',
    ],
  },
});
