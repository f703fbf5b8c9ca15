import js from '@eslint/js';
import hooks from 'eslint-plugin-react-hooks';
import ts from 'typescript-eslint';

export default ts.config({
  files: ['**/*.ts', '**/*.tsx'],
  ignores: ['console/operations.ts'],
  extends: [js.configs.recommended, ts.configs.recommendedTypeChecked, hooks.configs['recommended-latest']],
  languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  rules: {
    '@typescript-eslint/explicit-function-return-type': ['error', { allowExpressions: true }],
    // Text from users must never become markup.
    'no-restricted-syntax': [
      'error',
      "JSXAttribute[name.name='dangerouslySetInnerHTML']",
      'MemberExpression[property.name=/^(innerHTML|outerHTML|insertAdjacentHTML)$/]',
    ],
  },
});
